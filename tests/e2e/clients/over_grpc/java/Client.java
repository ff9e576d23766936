import static io.qdrant.client.ConditionFactory.matchKeyword;
import static io.qdrant.client.PointIdFactory.id;
import static io.qdrant.client.QueryFactory.nearest;
import static io.qdrant.client.ValueFactory.value;
import static io.qdrant.client.VectorsFactory.vectors;

import io.grpc.Status;
import io.qdrant.client.*;
import io.qdrant.client.grpc.Collections.*;
import io.qdrant.client.grpc.Common.*;
import io.qdrant.client.grpc.Points.*;
import java.util.List;
import java.util.concurrent.ExecutionException;

/** Qdrant's Java client against a server, over TLS. The arguments are its port and its key. */
public class Client {
    static PointStruct point(int i, String colour) {
        return PointStruct.newBuilder().setId(id(i)).setVectors(vectors(i, 1f))
                .putPayload("colour", value(colour)).build();
    }

    public static void main(String[] args) throws Exception {
        var channel = QdrantGrpcClient.newBuilder("127.0.0.1", Integer.parseInt(args[0]), true);
        try (var client = new QdrantClient(channel.withApiKey(args[1]).build())) {
            client.createCollectionAsync("java",
                    VectorParams.newBuilder().setSize(2).setDistance(Distance.Dot).build()).get();
            client.upsertAsync("java", List.of(point(0, "red"), point(1, "blue"), point(2, "red")))
                    .get();
            var red = Filter.newBuilder().addMust(matchKeyword("colour", "red")).build();
            var query = QueryPoints.newBuilder().setCollectionName("java").setFilter(red)
                    .setQuery(nearest(1f, 1f))
                    .setWithPayload(WithPayloadSelectorFactory.enable(true))
                    .setWithVectors(WithVectorsSelectorFactory.enable(true));
            for (var hit : client.queryAsync(query.build()).get()) {
                System.out.println(hit.getId().getNum() + " " + hit.getScore() + " "
                        + hit.getPayloadOrThrow("colour").getStringValue() + " "
                        + hit.getVectors().getVector().getDense().getData(0));
            }
            client.deleteAsync("java", red).get();
            System.out.println(client.getCollectionInfoAsync("java").get().getPointsCount());
            try {
                client.getCollectionInfoAsync("nowhere").get();
            } catch (ExecutionException refused) {
                System.out.println(Status.fromThrowable(refused).getCode());
            }
        }
    }
}
