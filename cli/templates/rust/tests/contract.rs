use weft_contract::ContractError;
use weft_contract::testing::MockLedger;

#[tokio::test]
async fn greetings_are_counted_for_each_name() -> Result<(), ContractError> {
    let ledger = MockLedger::new("greeter", greeter::contract());
    ledger.submit("greet", &["ada"]).await?;
    ledger.submit("greet", &["ada"]).await?;
    assert_eq!(ledger.evaluate("count", &["ada"]).await?.text(), "2");
    assert_eq!(ledger.evaluate("count", &["bob"]).await?.text(), "0");
    Ok(())
}

#[tokio::test]
async fn an_empty_name_is_refused() {
    let ledger = MockLedger::new("greeter", greeter::contract());
    let error = ledger.submit("greet", &[""]).await.unwrap_err();
    assert!(error.to_string().contains("the name must not be empty"));
}
