//! The ordering engine that forms blocks from a Kafka partition.
