import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import org.apache.tika.io.TikaInputStream;
import org.apache.tika.metadata.Metadata;
import org.apache.tika.metadata.TikaCoreProperties;
import org.apache.tika.parser.AutoDetectParser;
import org.apache.tika.parser.ParseContext;
import org.apache.tika.parser.RecursiveParserWrapper;
import org.apache.tika.sax.BasicContentHandlerFactory;
import org.apache.tika.sax.RecursiveParserWrapperHandler;
import org.apache.tika.serialization.JsonMetadataList;

// Answers record.py with the parsers and the JSON writer of Tika 4, where its server cannot be had.
void main(String[] args) throws IOException
{
    var address = new InetSocketAddress(InetAddress.getLoopbackAddress(),
                                        Integer.parseInt(args[0]));
    HttpServer.create(address, 0, "/rmeta/xml", this::answer).start();
}

void answer(HttpExchange exchange) throws IOException
{
    var metadata = new Metadata();
    metadata.set(TikaCoreProperties.RESOURCE_NAME_KEY,
                 exchange.getRequestHeaders().getFirst("Content-Disposition").split("=")[1]);
    var handler = new RecursiveParserWrapperHandler(
        new BasicContentHandlerFactory(BasicContentHandlerFactory.HANDLER_TYPE.XML, -1));
    try (var file = TikaInputStream.get(exchange.getRequestBody().readAllBytes())) {
        new RecursiveParserWrapper(new AutoDetectParser())
            .parse(file, handler, metadata, new ParseContext());
    } catch (Exception failure) {
        System.err.println(failure); // The wrapper has put it into the metadata too.
    }
    exchange.getResponseHeaders().set("Content-Type", "application/json");
    exchange.sendResponseHeaders(200, 0);
    try (var body = new OutputStreamWriter(exchange.getResponseBody(), StandardCharsets.UTF_8)) {
        JsonMetadataList.toJson(handler.getMetadataList(), body);
    }
}
