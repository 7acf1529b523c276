// Served as /page.js, where relative imports would not resolve.

import "/assets/status/main.js";
