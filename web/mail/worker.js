// The service worker. It shows the page of install.js when webmail cannot be loaded, and opens the mail of a notification. It stores
// neither mail nor code, so an upgrade of the server takes effect with the next load.

const worker = /** @type {any} */ (self);

worker.addEventListener("install", (/** @type {any} */ event) => {
  worker.skipWaiting();
  // Where a browser can, other requests do not pass through the worker at all.
  event.addRoutes?.({ condition: { not: { requestMode: "navigate" } }, source: "network" }).catch(() => {});
});

worker.addEventListener("fetch", (/** @type {any} */ event) => {
  if (event.request.mode === "navigate" && new URL(event.request.url).pathname === "/mail/")
    event.respondWith(fetch(event.request).catch(async () => await caches.match("/mail/offline") ?? Response.error()));
});

/** @param {string} hash */
async function show(hash) {
  /** @type {any[]} */
  const windows = await worker.clients.matchAll({ includeUncontrolled: true });
  const open = windows.find(client => new URL(client.url).pathname === "/mail/");
  open?.postMessage(hash);
  await (open ? open.focus() : worker.clients.openWindow(`/mail/${hash}`));
}

worker.addEventListener("notificationclick", (/** @type {any} */ event) => {
  event.notification.close();
  event.waitUntil(show(event.notification.data));
});
