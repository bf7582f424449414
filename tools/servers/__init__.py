"""The sources of the servers that `tools.install` installs.

As root on Debian, we install packages from Debian. Their services do not start, not even at the
next boot. Other programs come from conda-forge, npm or Maven's repository, are built from Go
modules, or are installed into a separate Debian (`chroot`). These are all in `cache()`.
"""
