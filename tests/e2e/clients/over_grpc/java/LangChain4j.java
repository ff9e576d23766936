import static dev.langchain4j.store.embedding.filter.MetadataFilterBuilder.metadataKey;

import dev.langchain4j.data.document.Metadata;
import dev.langchain4j.data.embedding.Embedding;
import dev.langchain4j.data.segment.TextSegment;
import dev.langchain4j.store.embedding.EmbeddingSearchRequest;
import dev.langchain4j.store.embedding.filter.Filter;
import dev.langchain4j.store.embedding.qdrant.QdrantEmbeddingStore;

/** LangChain4j's store against a server, over TLS. The arguments are its port and its key. */
public class LangChain4j {
    /** The shorter of two texts is nearer to a short question. */
    static Embedding embed(String text) {
        return Embedding.from(new float[] {text.length(), 4});
    }

    static String add(QdrantEmbeddingStore store, String text, int year) {
        return store.add(embed(text), TextSegment.from(text, new Metadata().put("year", year)));
    }

    static void show(QdrantEmbeddingStore store, int limit, Filter filter) {
        var request = EmbeddingSearchRequest.builder().queryEmbedding(embed("a")).maxResults(limit)
                .filter(filter).build();
        System.out.println(store.search(request).matches().stream().map(match -> match.embedded())
                .map(found -> found.text() + " " + found.metadata().getInteger("year")).toList());
    }

    public static void main(String[] args) {
        var store = QdrantEmbeddingStore.builder().host("127.0.0.1").port(Integer.parseInt(args[0]))
                .useTls(true).apiKey(args[1]).collectionName("langchain4j").build();
        String fig = add(store, "fig", 2020);
        add(store, "apple", 2024);
        add(store, "blackberry", 2025);
        show(store, 2, null);
        show(store, 3, metadataKey("year").isGreaterThan(2020));
        store.remove(fig);
        store.removeAll(metadataKey("year").isEqualTo(2025));
        show(store, 3, null);
        store.close();
    }
}
