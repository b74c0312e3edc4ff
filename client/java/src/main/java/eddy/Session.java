package eddy;

/** Reads its own writes, and never reads an older state of a key than before, with any quorum. Its requests run one at a time. */
public final class Session extends Keys {
  private String token;

  Session(Cluster cluster, String token) {
    super(cluster);
    this.token = token == null || token.isEmpty() ? "new" : token;
  }

  /** Lets {@link EddyClient#session(String)} continue the session in another process. */
  public synchronized String token() {
    return token;
  }

  @Override
  synchronized boolean run(Batch batch) {
    batch.session = token;
    boolean isAnswered = super.run(batch);
    token = batch.session;
    return isAnswered;
  }
}
