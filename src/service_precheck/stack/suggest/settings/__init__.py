"""The variables and files of the application, and how a gate can share them."""
