namespace CasPaxos.Usings;

/// <summary>The names of release b524865 that need an alias.</summary>
internal static class FormerNames
{
    /// <summary>
    /// The namespaces of that release, each with a type that has stayed there. Code that sees it imports the namespace.
    /// </summary>
    public static readonly IReadOnlyDictionary<string, string> Landmarks = new Dictionary<string, string>
    {
        ["CasPaxos"] = "RegisterKey",
        ["CasPaxos.Registers"] = "IRegisterClient",
        ["CasPaxos.Postgres"] = "PostgresCluster",
        ["CasPaxos.Orleans"] = "GrainRegisterClient",
    };

    /// <summary>For each former simple name: its namespace in that release, and the full name of the type.</summary>
    public static readonly IReadOnlyDictionary<string, (string Namespace, string Type)> Moved = List();

    private static Dictionary<string, (string, string)> List()
    {
        var moved = new Dictionary<string, (string, string)>
        {
            ["ProposerEffect"] = ("CasPaxos", "CasPaxos.Proposers.Effect"),
            ["Settlement"] = ("CasPaxos", "CasPaxos.Records.FinalizedOperation"),
            ["PostgresSlotStatus"] = ("CasPaxos.Postgres", "CasPaxos.Registers.Slots.SlotStatus"),
        };
        void Add(string from, string below, string names)
        {
            foreach (var name in names.Split(' '))
            {
                moved.Add(name, (from, $"{from}.{below}.{name}"));
            }
        }

        Add("CasPaxos", "Acceptors", "Acceptor AcceptorReply AcceptorRequest AcceptorRow AcceptorState Decision");
        Add("CasPaxos", "Changes", "Change ChangeCatalog ChangeFunction ChangeResult");
        Add("CasPaxos", "Erasing", "Eraser ErasureResult");
        Add("CasPaxos", "Proposers", "Proposer ProposerSettings ProposerStatistics");
        Add("CasPaxos", "Records", "RecentOperations RecordCodec RecordFormatException RecordHead RegisterRecord");
        Add("CasPaxos.Registers", "Acceptors", "AcceptorCall AcceptorUnavailableException IAcceptor Lane");
        Add("CasPaxos.Registers", "Acceptors", "MemoryAcceptor ScanPage ScanRequest ScannedRow");
        Add("CasPaxos.Orleans", "Storage", "CasPaxosGrainStorageOptions");
        return moved;
    }
}
