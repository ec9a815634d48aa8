/**
 * The index row of a large item, held as the texts of its attributes, which all rows of that item share. One
 * transaction can put 36 MB of JSON into each of 20 indexes, so whole copies would not fit into a pod.
 */
import type { Image } from '../store/rows.ts'

export type JoinedImage = Image & { readonly pieces: string[] }

/**
 * `json` is built for each use and not kept. V8 joins strings without copying them, so its length costs nothing, and
 * the characters are copied only by whoever reads them.
 */
export function joinedImage(pieces: string[], size: number): JoinedImage {
  return {
    pieces,
    size,
    get json() {
      return pieces.reduce((text, piece) => text + piece)
    },
  }
}

export function isJoined(image: Image): image is JoinedImage {
  return 'pieces' in image
}
