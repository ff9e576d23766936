import io.qdrant.client.*;
import java.util.*;
import org.springframework.ai.document.Document;
import org.springframework.ai.embedding.*;
import org.springframework.ai.vectorstore.SearchRequest;
import org.springframework.ai.vectorstore.qdrant.QdrantVectorStore;

/** Spring AI's vector store against a server, over TLS. The arguments are its port and its key. */
public class SpringAi {
    /** The shorter of two texts is nearer to a short question. */
    static class Lengths implements EmbeddingModel {
        public float[] embed(Document document) {
            return embed(document.getText());
        }

        public EmbeddingResponse call(EmbeddingRequest request) {
            var made = new ArrayList<Embedding>();
            for (String text : request.getInstructions()) {
                made.add(new Embedding(new float[] {text.length(), 4}, made.size()));
            }
            return new EmbeddingResponse(made);
        }
    }

    static void show(QdrantVectorStore store, SearchRequest.Builder request) {
        System.out.println(store.similaritySearch(request.query("a").build()).stream()
                .map(found -> found.getText() + " " + found.getMetadata().get("year")).toList());
    }

    public static void main(String[] args) throws Exception {
        var channel = QdrantGrpcClient.newBuilder("127.0.0.1", Integer.parseInt(args[0]), true);
        try (var client = new QdrantClient(channel.withApiKey(args[1]).build())) {
            var store = QdrantVectorStore.builder(client, new Lengths()).collectionName("spring")
                    .initializeSchema(true).build();
            store.afterPropertiesSet();
            var fig = new Document("fig", Map.of("year", 2020));
            store.add(List.of(fig, new Document("apple", Map.of("year", 2024)),
                    new Document("blackberry", Map.of("year", 2025))));
            show(store, SearchRequest.builder().topK(2));
            show(store, SearchRequest.builder().filterExpression("year > 2020"));
            store.delete(List.of(fig.getId()));
            store.delete("year == 2025");
            show(store, SearchRequest.builder());
        }
    }
}
