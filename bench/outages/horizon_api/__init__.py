"""Our additions to Horizon, a REST service on FastAPI, SQLAlchemy and asyncpg."""
