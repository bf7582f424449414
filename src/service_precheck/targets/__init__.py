"""The syntax of targets, their options, and the URLs of drivers."""
