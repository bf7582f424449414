"""The image of HDFS, which replaces `apache/hadoop` in the tests.

It adds Hadoop's jars from Maven's repository to the image of services, which has a Java runtime.
The repository does not have Hadoop's scripts. So our own `hdfs` script supports the commands and
variables that the examples use.
"""

import hashlib
import io
import tarfile
from pathlib import Path

from tools.servers import maven

from . import images, services

ROOT = "opt/hadoop"
# These programs run for only a minute, so Java uses only its quick compiler.
HDFS = f"""#!/bin/sh
# hdfs [--config FOLDER] COMMAND [ARGUMENT...]
set -eu
if [ "$1" = --config ]; then
    HADOOP_CONF_DIR=$2
    shift 2
fi
case $1 in
    namenode) class=hdfs.server.namenode.NameNode ;;
    datanode) class=hdfs.server.datanode.DataNode ;;
    journalnode) class=hdfs.qjournal.server.JournalNode ;;
    zkfc) class=hdfs.tools.DFSZKFailoverController ;;
    haadmin) class=hdfs.tools.DFSHAAdmin ;;
    dfs) class=fs.FsShell ;;
    *) echo "unknown command: $1" >&2 && exit 2 ;;
esac
shift
exec java -XX:TieredStopAtLevel=1 -Xmx"${{HADOOP_HEAPSIZE_MAX:-128m}}" ${{HADOOP_OPTS:-}} \\
    -cp "$HADOOP_CONF_DIR:/{ROOT}:/{ROOT}/libs/*" "org.apache.hadoop.$class" "$@"
"""
# Hadoop looks up the name of the user that runs it. The user's ID is the same as in the public
# image.
USERS = "root:x:0:0::/root:/bin/sh\nhadoop:x:1000:1000::/opt/hadoop:/bin/bash\n"
# The programs do not start without the folders of their web pages, but these can be empty.
PAGES = ("hdfs", "datanode", "journal")


def archive() -> Path:
    """Return the path of the image's archive.

    Its name contains a hash of everything that goes into the image.
    """
    jars = [jar for jar in maven.JARS if jar[0] == "hadoop"]
    made_of = repr((jars, services.archive().name, HDFS, USERS, PAGES))
    return images.FOLDER / f"hadoop-{hashlib.sha256(made_of.encode()).hexdigest()[:16]}.tar"


def install() -> None:
    """Build the image if it is missing and its parts exist. This takes half a minute."""
    if archive().exists() or not services.archive().exists() or not maven.folder("hadoop").exists():
        return
    print("building the cluster's image of Hadoop (takes half a minute)", flush=True)
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        tar.add(maven.folder("hadoop") / "libs", f"{ROOT}/libs")
        for name in PAGES:
            page = tarfile.TarInfo(f"{ROOT}/webapps/{name}")
            page.type, page.mode = tarfile.DIRTYPE, 0o755
            tar.addfile(page)
        for path, text, mode in ((f"{ROOT}/bin/hdfs", HDFS, 0o755), ("etc/passwd", USERS, 0o644)):
            entry = tarfile.TarInfo(path)
            entry.size, entry.mode = len(text), mode
            tar.addfile(entry, io.BytesIO(text.encode()))
    images.write(
        *(archive(), "hadoop:3.4.1", layer.getvalue(), ["/bin/sh"]),
        search=f"/{ROOT}/bin:{services.PATH}",
        base=services.archive(),
    )
