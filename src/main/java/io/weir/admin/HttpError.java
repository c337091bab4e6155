package io.weir.admin;

import java.util.List;
import java.util.Map;

/** An error response of the admin API. */
public final class HttpError extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int status;
    private final String code;
    private final transient List<Detail> details;
    private final transient Map<String, String> headers;

    /**
     * @param path the location of the value in the body, such as {@code default-target[1].weight}; empty for the whole
     *     body
     */
    public record Detail(String path, String message) {}

    /** The body of every response with status 400 or higher. */
    public record ErrorView(String error, String code, List<Detail> details) {}

    /**
     * @param code a machine-readable code in kebab-case
     * @param message one line that states what failed, where, and what to do
     */
    public HttpError(int status, String code, String message, List<Detail> details, Map<String, String> headers) {
        super(message, null, false, false);
        this.status = status;
        this.code = code;
        this.details = List.copyOf(details);
        this.headers = Map.copyOf(headers);
    }

    public HttpError(int status, String code, String message) {
        this(status, code, message, List.of(), Map.of());
    }

    /** A 422 response for an invalid body or parameter. */
    public static HttpError invalid(List<Detail> details) {
        String first =
                details.getFirst().path().isEmpty() ? "" : details.getFirst().path() + ": ";
        String more = details.size() == 1 ? "" : "; and " + (details.size() - 1) + " more";
        return new HttpError(422, "invalid", first + details.getFirst().message() + more, details, Map.of());
    }

    public static HttpError invalid(String path, String message) {
        return invalid(List.of(new Detail(path, message)));
    }

    public int status() {
        return status;
    }

    public HttpError withHeader(String name, String value) {
        return new HttpError(status, code, String.valueOf(getMessage()), details, Map.of(name, value));
    }

    public Map<String, String> headers() {
        return headers;
    }

    public ErrorView view() {
        return new ErrorView(String.valueOf(getMessage()), code, details);
    }
}
