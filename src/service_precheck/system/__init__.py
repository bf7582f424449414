"""Signals, threads, subprocesses and secret files."""
