"""Turn bytes into text, and text into values. A run loads only the formats that it reads."""
