"""The URLs of drivers, with their logins and their security demands."""
