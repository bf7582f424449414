workloads:
  "*/*/namenode":
    wait-for: ["journal-0.journal:8485", "journal-1.journal:8485", "journal-2.journal:8485"]
  "*/*/datanode":
    wait-for: [namenode-0.namenode, namenode-1.namenode]
  # The client needs an active name node that has left its safe mode, and a data node.
  "*/*/copy":
    wait-for:
      - >-
        any(all(http://namenode-0.namenode:9870/jmx?qry=Hadoop:service=NameNode%2Cname=NameNodeStatus#json=beans[0].State:active,
        http://namenode-0.namenode:9870/jmx?qry=Hadoop:service=NameNode%2Cname=FSNamesystemState#json=beans[0].FSState:Operational#json=beans[0].NumLiveDataNodes:1),
        all(http://namenode-1.namenode:9870/jmx?qry=Hadoop:service=NameNode%2Cname=NameNodeStatus#json=beans[0].State:active,
        http://namenode-1.namenode:9870/jmx?qry=Hadoop:service=NameNode%2Cname=FSNamesystemState#json=beans[0].FSState:Operational#json=beans[0].NumLiveDataNodes:1))
