"""What operators create. Each kind has a typed spec, and a function that returns its products.

| module | what it knows |
|---|---|
| `table` | all kinds |
| `postgresql`, `mysql`, `redis`, `queues`, `other_databases` | the kinds for each type of server |
| `products` | the types that these modules share |
"""
