// Keeps a page up to date. The server renders everything, so the pages also work without this script.
const live = document.getElementById("live");
const offline = document.getElementById("offline");

// Changes only what differs. So the focus, the scroll positions and the place of a screen reader stay.
function update(node, wanted) {
  if (node.isEqualNode(wanted)) {
    return;
  }
  if (node.nodeName !== wanted.nodeName || node.nodeType !== Node.ELEMENT_NODE) {
    node.replaceWith(wanted);
    return;
  }
  node.getAttributeNames().filter(name => !wanted.hasAttribute(name)).forEach(name => node.removeAttribute(name));
  [...wanted.attributes].forEach(({ name, value }) => node.setAttribute(name, value));
  const [present, next] = [[...node.childNodes], [...wanted.childNodes]];
  next.forEach((child, i) => i < present.length ? update(present[i], child) : node.append(child));
  present.slice(next.length).forEach(child => child.remove());
}

// Returns why the page could not be updated, or nothing.
async function refresh() {
  const answer = await fetch(live.dataset.next, { signal: AbortSignal.timeout(10_000) });
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  if (answer.status === 401) {
    location.assign(live.dataset.next);
  } else if (!answer.ok) {
    return page.querySelector("#offline + p").textContent;
  } else if (live.checked) {
    // The next address has the ETag of a register, so it changes when a notice about that register is outdated.
    const next = page.getElementById("live").dataset.next;
    if (next !== live.dataset.next) {
      document.querySelector("[data-passing]")?.remove();
    }
    live.dataset.next = next;
    document.querySelectorAll("[data-live]").forEach(part => update(part, page.getElementById(part.id)));
  }
}

while (live) {
  await new Promise(resolve => setTimeout(resolve, live.dataset.pause));
  if (live.checked && !document.hidden) {
    const problem = await refresh().catch(() => "The silo does not answer. Try the console of another one.");
    const text = problem ? `This page is out of date. ${problem}` : "";
    if (offline.textContent !== text) {
      offline.textContent = text;
    }
  }
}
