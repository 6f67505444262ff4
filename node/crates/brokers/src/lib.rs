//! A channel's partition at Kafka brokers.
