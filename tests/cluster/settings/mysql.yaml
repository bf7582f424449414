workloads:
  "*/deployment/*":
    wait-for: ["mysql://app@mysql-0.mysql/shop#password-env=MYSQL_PWD"]
