"""The URLs of drivers, with their credentials and their security demands."""
