"""Any database with a SQLAlchemy dialect."""
