// The entry `@dwcp/native-rdma/internal/codec` adds what only the repository uses. It promises nothing.
export * from './codec.js'
export { PAGE_KIND_CODES, pageDeltaBackend, scanPages } from './pages/page-delta.js'
export { loadPageImages } from './pages/page-image.js'
export type {
  PackedPages,
  PackOptions,
  PageBatch,
  PageImage,
  PageImages,
  PageReader,
  PageRegion,
  TakenPages,
} from './pages/page-image-types.js'
export { TAGS_PER_PAGE, tagPages } from './pages/page-tags.js'
