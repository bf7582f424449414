"""The client protocol of NATS, and the API of JetStream."""
