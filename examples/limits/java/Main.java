import jakarta.servlet.DispatcherType;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.URI;
import java.util.EnumSet;
import org.eclipse.jetty.ee11.servlet.FilterHolder;
import org.eclipse.jetty.ee11.servlet.ServletContextHandler;
import org.eclipse.jetty.ee11.servlet.ServletHolder;
import org.eclipse.jetty.server.Server;

/** A server that greets each customer twice an hour; arguments: Shoal's URL, and a port. */
public final class Main {
    private static final class Hello extends HttpServlet {
        @Override
        protected void doGet(HttpServletRequest request, HttpServletResponse response)
                throws IOException {
            response.getWriter().print("hello");
        }
    }

    public static void main(String[] args) throws Exception {
        Server server = new Server(Integer.parseInt(args[1]));
        ServletContextHandler context = new ServletContextHandler();
        String apiKey = System.getenv().getOrDefault("SHOAL_API_KEY", "");
        LimitsFilter limits = new LimitsFilter(URI.create(args[0]), apiKey, "api=requests:2/h",
                request -> "java " + request.getHeader("X-Customer"));
        context.addFilter(new FilterHolder(limits), "/*", EnumSet.of(DispatcherType.REQUEST));
        context.addServlet(new ServletHolder(new Hello()), "/");
        server.setHandler(context);
        server.start();
        server.join();
    }
}
