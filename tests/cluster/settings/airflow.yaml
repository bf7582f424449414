workloads:
  # The migration fills this table in its last step.
  "*/*/api-server": &migrated
    wait-for: ["env(AIRFLOW__DATABASE__SQL_ALCHEMY_CONN)#query=SELECT 1 FROM log_template"]
  "*/*/dag-processor": *migrated
  "*/*/scheduler": *migrated
  "*/*/worker": *migrated
