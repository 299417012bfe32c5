using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Client.Tests;

/// <summary>What <c>caspaxos sql</c> shows of a transactional state.</summary>
public sealed class CommittedJsonTests
{
    private const string Stored = """
        {"$id":"1","CommittedState":{"$id":"2","$type":"Balance, Bank","Amount":7,"Metadata":"mine",
        "Tags":{"$type":"List","$values":["a"]}},"CommittedSequenceId":3,"Metadata":{"CommitRecords":{"$id":"3"}},
        "PendingStates":{"$type":"List","$values":[{"SequenceId":4,"State":{"Amount":8}}]}}
        """;

    [Theory]
    [InlineData(Stored, "state ->> 'Amount'", "7")]
    [InlineData(Stored, "state ->> '$.Tags[0]'", "a")]
    [InlineData(Stored, "state ->> '$.CommittedState.Amount'", "7")]
    [InlineData(Stored, "state ->> '$.CommittedState.Metadata'", "mine")]
    [InlineData(Stored, "state ->> '$.PendingStates[0].State.Amount'", "8")]
    [InlineData(Stored, "state ->> 'Metadata'", """{"CommitRecords":{}}""")]
    [InlineData("""{"CommittedState":{"Amount":7}}""", "state", """{"CommittedState":{"Amount":7}}""")]
    public void A_query_finds_the_committed_members_and_those_of_the_record(string json, string column, string found)
    {
        SQLitePCL.Batteries_V2.Init();
        using var connection = Connection.CreateScratch("");
        var value = new GrainStateRecord(false, null, Encoding.UTF8.GetBytes(json)).Encode();

        new SqlTables(connection, onlyFor: null).Add(new("grains/bank/account/ada/balance"), version: 1, value);

        Assert.Equal(found, connection.Ask($"select {column} from states"));
    }
}
