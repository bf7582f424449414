// Shows times in the reader's time zone, and updates the page in place.

const clock = {hour: "2-digit", minute: "2-digit", hourCycle: "h23", timeZoneName: "short"};
const today = new Intl.DateTimeFormat([], {...clock, second: "2-digit"});
const earlier = new Intl.DateTimeFormat([], {...clock, month: "short", day: "numeric"});

function localize(page) {
  for (const time of page.querySelectorAll("time")) {
    const at = new Date(time.dateTime);
    time.title = time.textContent;
    const isToday = at.toDateString() == new Date().toDateString();
    time.textContent = (isToday ? today : earlier).format(at);
  }
}

// Change only the parts that differ. Elements with an id keep their state when they move.
function merge(old, next, known) {
  if (old.nodeType == Node.TEXT_NODE) {
    if (old.data != next.data) old.data = next.data;
    return;
  }
  for (const {name, value} of next.attributes)
    if (old.getAttribute(name) != value) old.setAttribute(name, value);
  for (const {name} of [...old.attributes])
    if (name != "open" && !next.hasAttribute(name)) old.removeAttribute(name);
  let at = old.firstChild;
  for (const child of [...next.childNodes]) {
    const same = child.id ? known.get(child.id) : at?.nodeName == child.nodeName && !at.id && at;
    if (!same) {
      old.insertBefore(child, at);
      continue;
    }
    if (at && at.nextSibling == same) old.append(at);
    else if (at != same) old.insertBefore(same, at);
    merge(same, child, known);
    at = same.nextSibling;
  }
  while (at) {
    const gone = at;
    at = at.nextSibling;
    gone.remove();
  }
}

// The policy contains the hashes of the script and the style, so it differs after an upgrade.
const policy = page => page.querySelector("[http-equiv]").content;

async function update() {
  try {
    const reply = await fetch("", {signal: AbortSignal.timeout(4000)});
    if (!reply.ok) throw reply.status;
    const next = new DOMParser().parseFromString(await reply.text(), "text/html");
    if (policy(next) != policy(document)) location.reload();
    localize(next);
    const focused = document.activeElement;
    const known = new Map([...document.querySelectorAll("[id]")].map(node => [node.id, node]));
    for (const part of ["title", "link", "body"])
      merge(document.querySelector(part), next.querySelector(part), known);
    focused.focus({preventScroll: true});
  } catch {
    const lost = document.getElementById("lost");
    lost.hidden = false;
    document.title = lost.textContent;
  }
}

localize(document);
setInterval(update, 5000);
document.addEventListener("visibilitychange", update);
