"""Connects the monitor to other libraries. Each module needs its library to be installed."""
