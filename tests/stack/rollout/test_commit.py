"""The real Git shows whether a later commit contains ours."""

import subprocess

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.stack.rollout.sources.gitops.commit import Commit, Tip

pytestmark = [pytest.mark.system, pytest.mark.smoke]


def git(*words):
    author = ("-c", "user.name=Test", "-c", "user.email=test@example.org")
    done = subprocess.run(["git", *author, *words], capture_output=True, text=True, check=True)
    return done.stdout.strip()


def commit(folder, path="README.md"):
    """Change a file, and return the tip with the new commit."""
    file = folder / path
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("a") as text:
        text.write("a line\n")
    git("-C", str(folder), "add", ".")
    git("-C", str(folder), "commit", "--message=Change")
    return Tip("origin", "main", git("-C", str(folder), "rev-parse", "HEAD"))


@pytest.fixture
def origin(tmp_path):
    git("init", "--initial-branch=main", str(tmp_path / "origin"))
    git("-C", str(tmp_path / "origin"), "config", "uploadpack.allowFilter", "true")
    return tmp_path / "origin"


@pytest.fixture
def clone(origin, tmp_path, monkeypatch):
    """Return a function that clones the repository, and enters the clone."""

    def enter(*options):
        git("clone", *options, origin.as_uri(), str(tmp_path / "clone"))
        monkeypatch.chdir(tmp_path / "clone")
        return tmp_path / "clone"

    return enter


def test_a_later_commit_in_the_clone(origin, clone):
    """It counts, unlike an earlier one, or one from another branch."""
    earlier, own, later = commit(origin), commit(origin), commit(origin)
    folder = clone()
    git("checkout", earlier.hash)
    rewritten = commit(folder, "other")
    ours = Commit(own.hash[:8].upper())
    assert [ours.has_reached(tip) for tip in (earlier, own, rewritten)] == [False, True, False]
    assert not ours.later
    assert ours.has_reached(later)
    assert ours.later == later.hash


@pytest.mark.parametrize("option", ["--depth=1", "--filter=tree:0", "--no-tags"])
def test_a_later_commit_that_the_clone_lacks(origin, clone, option):
    """It counts only after the same source was in our history. Git downloads nothing."""
    earlier, _ = commit(origin), commit(origin)
    clone(option)
    later, ours = commit(origin), Commit("HEAD")
    assert not ours.has_reached(later)
    assert "git fetch" in ours.explain_absence(later, "flux")[1]
    assert not ours.has_reached(earlier)
    assert not ours.has_reached(later._replace(source="another repository"))
    assert ours.has_reached(later)


def test_a_rollback_by_a_forced_push(origin, clone):
    """The dropped commit contains ours, but must not count."""
    _, dropped = commit(origin), commit(origin)
    clone()
    git("-C", str(origin), "config", "receive.denyCurrentBranch", "ignore")
    git("reset", "--hard", "HEAD^")
    git("push", "--force")
    assert not Commit("HEAD").has_reached(dropped)


def test_a_push_with_two_commits(origin, clone):
    """The first one's changes count once the source has shown where the push began."""
    base, _, _ = commit(origin), commit(origin, "chart/a.yaml"), commit(origin)
    clone()
    ours = Commit("HEAD")
    assert not ours.changes("chart")
    assert ours.has_changed_since(ours.time - 3600, "chart")
    assert not ours.has_changed_since(ours.time + 3600, "chart")
    ours.has_reached(base)
    assert ours.changes("chart")


def test_a_commit_that_is_not_pushed(origin, clone):
    """No later commit can contain it."""
    earlier = commit(origin)
    commit(clone())
    ours = Commit("HEAD")
    assert not ours.has_reached(earlier)
    assert not ours.has_reached(commit(origin, "other"))
    assert "pushed" in ours.explain_absence(earlier, "flux")[1]


@pytest.mark.parametrize(("option", "is_known"), [("--depth=1", False), ("--depth=2", True)])
def test_the_changed_paths(origin, clone, monkeypatch, option, is_known):
    """They are relative to the root. Without the parent, they are unknown."""
    commit(origin, "other/values.yaml")
    commit(origin, "chart/templates/a.yaml")
    monkeypatch.chdir(clone(option) / "other")
    assert Commit("HEAD").changes("chart/templates") is (is_known or None)
    assert not Commit("HEAD").changes("other/values.yaml")


@pytest.mark.parametrize("text", ["", "HEAD~9", "abc", "--help", "$(COMMIT)"])
def test_an_invalid_revision(origin, clone, text):
    """The error shows what to write."""
    commit(origin)
    clone()
    with pytest.raises(UsageError, match="write HEAD"):
        Commit(text)


def test_without_git(monkeypatch, tmp_path):
    """A hash still works."""
    monkeypatch.setenv("PATH", str(tmp_path))
    assert Commit("4c7b21e").has_reached(Tip("origin", "main", "4c7b21e" + "0" * 33))
    with pytest.raises(UsageError, match="no clone"):
        Commit("HEAD")
