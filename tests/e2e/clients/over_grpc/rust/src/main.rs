//! Qdrant's Rust client against a server, over TLS and with gzip: over-grpc PORT KEY

use qdrant_client::config::CompressionEncoding;
use qdrant_client::qdrant::vector_output::Vector;
use qdrant_client::qdrant::{
    Condition, CreateCollectionBuilder, DeletePointsBuilder, Distance, Filter, PointStruct,
    QueryPointsBuilder, UpsertPointsBuilder, VectorParamsBuilder,
};
use qdrant_client::{Qdrant, QdrantError};

const NAME: &str = "rust";

async fn run(client: Qdrant) -> Result<(), Box<dyn std::error::Error>> {
    let vectors = VectorParamsBuilder::new(2, Distance::Dot);
    client.create_collection(CreateCollectionBuilder::new(NAME).vectors_config(vectors)).await?;
    let points = [(0u8, "red"), (1, "blue"), (2, "red")].map(|(i, colour)| {
        PointStruct::new(u64::from(i), vec![f32::from(i), 1.0], [("colour", colour.into())])
    });
    client.upsert_points(UpsertPointsBuilder::new(NAME, points).wait(true)).await?;
    let red = Filter::must([Condition::matches("colour", "red".to_string())]);
    let query = QueryPointsBuilder::new(NAME).query(vec![1.0, 1.0]).filter(red.clone());
    for hit in client.query(query.with_payload(true).with_vectors(true)).await?.result {
        let colour = hit.payload["colour"].as_str().ok_or("no colour")?;
        let Some(Vector::Dense(vector)) = hit.vectors.and_then(|all| all.get_vector()) else {
            return Err("no vector".into());
        };
        let id = (0..3u64).find(|&i| hit.id == Some(i.into())).ok_or("no id")?;
        println!("{id} {:.1} {colour} {:.1}", hit.score, vector.data[0]);
    }
    client.delete_points(DeletePointsBuilder::new(NAME).points(red).wait(true)).await?;
    println!("{}", client.collection_info(NAME).await?.result.ok_or("no info")?.points_count());
    if let Err(QdrantError::ResponseError { status }) = client.collection_info("nowhere").await {
        println!("{:?}", status.code());
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().collect();
    let client = Qdrant::from_url(&format!("https://127.0.0.1:{}", args[1]))
        .api_key(args[2].as_str())
        .compression(Some(CompressionEncoding::Gzip))
        .build()?;
    tokio::runtime::Runtime::new()?.block_on(run(client))
}
