package eddy;

/**
 * An event of a change feed.
 *
 * @param entry the key's current state, without siblings if it was deleted; null for the other kinds. A collection that is too large
 *     for HTTP has one sibling whose value is null
 */
public record Change(Kind kind, Entry entry) {

  /** After LISTING, all keys follow. At LISTED, discard every key that has not appeared since LISTING. */
  public enum Kind { CHANGED, LISTING, LISTED }
}
