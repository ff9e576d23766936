import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Function;

/** Asks Shoal for each request whether its customer may make it, and answers 429 if not. */
public record LimitsFilter(URI shoal, String apiKey, String rules, Function<HttpServletRequest, String> of)
        implements Filter {
    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    private static String quote(String text) {
        StringBuilder json = new StringBuilder("\"");
        for (char c : text.toCharArray()) {
            json.append(c < ' ' || c == '"' || c == '\\' ? String.format("\\u%04x", (int) c) : c);
        }
        return json.append('"').toString();
    }

    /** Shortens a name that is over Shoal's 200 bytes. */
    private static String keyOf(String name) {
        byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
        try {
            return bytes.length <= 200 ? name
                    : HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    private HttpResponse<String> check(String name) throws IOException, InterruptedException {
        String body = "{\"key\":" + quote(keyOf(name)) + ",\"limits\":" + quote(rules) + ",\"refuse\":true}";
        HttpRequest ask = HttpRequest.newBuilder(shoal.resolve("/v1/limits/check"))
                .timeout(Duration.ofSeconds(1)).header("api-key", apiKey)
                .POST(HttpRequest.BodyPublishers.ofString(body)).build();
        return CLIENT.send(ask, HttpResponse.BodyHandlers.ofString());
    }

    /** Returns whether the request may go on. If not, it has been answered. */
    private boolean admit(HttpServletRequest request, HttpServletResponse out)
            throws IOException, InterruptedException {
        HttpResponse<String> answer;
        try {
            answer = check(of.apply(request));
        } catch (IOException e) {
            System.err.println("limits: a request passes uncounted: " + e);
            return true;
        }
        for (String name : List.of("RateLimit", "RateLimit-Policy", "Retry-After")) {
            answer.headers().firstValue(name).ifPresent(value -> out.setHeader(name, value));
        }
        int status = answer.statusCode();
        if (status == 200) {
            return true;
        }
        if (status >= 500) {
            System.err.println("limits: a request passes uncounted: " + status + " " + answer.body());
            return true;
        }
        if (status != 429 || answer.headers().firstValue("RateLimit").isEmpty()) { // no rule refused
            System.err.println("limits: Shoal refuses the check: " + status + " " + answer.body());
        }
        if (status == 429) {
            out.sendError(429, "too many requests");
        } else {
            out.sendError(500, "the limits cannot be checked");
        }
        return false;
    }

    @Override
    public void doFilter(ServletRequest request, ServletResponse response, FilterChain next)
            throws IOException, ServletException {
        try {
            if (admit((HttpServletRequest) request, (HttpServletResponse) response)) {
                next.doFilter(request, response);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ServletException(e);
        }
    }
}
