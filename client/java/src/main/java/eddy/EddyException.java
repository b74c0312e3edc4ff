package eddy;

import com.google.gson.JsonObject;
import java.util.Set;

/** An operation failed, and the message says what to do. Nothing was written, unless it is an {@link UnknownOutcome}. */
public class EddyException extends RuntimeException {
  private static final long serialVersionUID = 1L;
  private static final Set<String> WORTH_RETRYING =
      Set.of("unavailable", "busy", "timeout", "corruption", "io", "http-503", "unknown-outcome");

  private final String code;
  boolean noPrimary;

  EddyException(String code, String message, Throwable cause) {
    super(message, cause);
    this.code = code;
  }

  /** For programs, such as "unavailable". */
  public String code() {
    return code;
  }

  boolean isWorthRetrying() {
    return WORTH_RETRYING.contains(code);
  }

  static EddyException invalid(String message) {
    return new EddyException("invalid-argument", message, null);
  }

  static EddyException unavailable(String message, Throwable cause) {
    return new EddyException("unavailable", cause == null ? message : message + ": " + cause, cause);
  }

  /** From a reply or a result that has the member "error". */
  static EddyException of(JsonObject shown) {
    String code = Json.text(shown.getAsJsonObject("error"), "code");
    String text = Json.text(shown.getAsJsonObject("error"), "text");
    EddyException error = switch (code) {
      case "conflict" -> new Conflict(text, Json.text(shown, "version"));
      case "unknown-outcome" -> new UnknownOutcome(text, null);
      default -> new EddyException(code, text, null);
    };
    error.noPrimary = shown.has("no_primary");
    return error;
  }

  /** The write may be stored. Read the key, or write again if applying the write twice does no harm. */
  public static final class UnknownOutcome extends EddyException {
    private static final long serialVersionUID = 1L;

    UnknownOutcome(String message, Throwable cause) {
      super("unknown-outcome", message, cause);
    }
  }

  /** Nothing was written, because a key has changed or a condition does not hold. */
  public static final class Conflict extends EddyException {
    private static final long serialVersionUID = 1L;
    private final String version;

    Conflict(String message, String version) {
      super("conflict", message, null);
      this.version = version;
    }

    /** After a failed condition the key's current version, or null if there is no key. */
    public String version() {
      return version;
    }
  }
}
