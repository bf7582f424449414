"""The options that several schemes share."""
