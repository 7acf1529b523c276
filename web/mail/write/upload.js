// Uploads a blob (RFC 8620 section 6.1). Unlike fetch, XMLHttpRequest reports the progress.

import { Problem, hooks, session } from "../../lib/api.js";
import { t } from "../../lib/i18n.js";
import { jmapSession, retrying, sessionUrl } from "../jmap.js";

/** Each upload waits for one of these. The server takes four of a user at a time, and other tabs need some. */
const lanes = [Promise.resolve(), Promise.resolve()];

/**
 * @param {string} accountId
 * @param {Blob} file
 * @param {(fraction: number) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<string>}
 */
function attempt(accountId, file, onProgress, signal) {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const xhr = new XMLHttpRequest();
    xhr.open("POST", sessionUrl(jmapSession().uploadUrl, { accountId }));
    xhr.responseType = "json";
    xhr.setRequestHeader("Content-Type", "application/octet-stream");
    xhr.setRequestHeader("X-CSRF-Token", session().csrf);
    xhr.upload.onprogress = ({ loaded, total }) => onProgress(loaded / (total || 1));
    xhr.onloadend = () => {
      if (xhr.status === 401)
        hooks.sessionEnded();
      if (xhr.status < 300 && xhr.response?.blobId)
        resolve(xhr.response.blobId);
      else
        reject(new Problem(xhr.status < 300 ? 0 : xhr.status, "upload", xhr.status === 413 ? t("The file is too large.") : t("Upload failed")));
    };
    signal.addEventListener("abort", () => xhr.abort());
    xhr.send(file);
  });
}

/**
 * @param {string} accountId
 * @param {Blob} file
 * @param {(fraction: number) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<string>} the blob's id
 */
export function upload(accountId, file, onProgress, signal) {
  const done = /** @type {Promise<void>} */ (lanes.shift()).then(() => retrying(() => attempt(accountId, file, onProgress, signal), signal));
  lanes.push(done.then(() => {}, () => {}));
  return done;
}
