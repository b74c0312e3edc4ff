package eddy;

/**
 * The outcome of an operation in a batch.
 *
 * @param entry null if it has failed
 * @param error null if it has succeeded
 */
public record Result(Entry entry, EddyException error) {

  /** Returns the entry, or throws the error. */
  public Entry get() {
    if (error != null) {
      throw error;
    }
    return entry;
  }
}
