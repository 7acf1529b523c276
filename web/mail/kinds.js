// Kinds of content that both the reader and the composer recognize.

/** Media types that every browser shows as an image. Not SVG, which would run in the application's origin if it were opened from a blob: URL. */
export const RASTER_IMAGE = /^image\/(png|gif|p?jpe?g|webp|avif|(x-ms-)?bmp)$/;
export const FORWARD_PREFIXES = /^(\s*(fwd?|转发|轉寄)\s*[:：])+\s*/i;
