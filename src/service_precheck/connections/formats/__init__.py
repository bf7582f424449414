"""The syntax of each format. Its function `split` cuts a `Text` into decoded `Parts`."""
