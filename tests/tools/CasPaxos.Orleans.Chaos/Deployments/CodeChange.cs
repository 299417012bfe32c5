namespace CasPaxos.Orleans.Chaos.Deployments;

/// <summary>Where a grain keeps its data. These are the names of the application's providers.</summary>
internal enum Storage
{
    AdoNet,
    JsonState,
    BinaryState,
    JsonJournal,
    BinaryJournal,
}

/// <summary>One difference between the builds of the application.</summary>
/// <param name="Class">The class of the state there.</param>
/// <param name="Text">Its row in the manual's table.</param>
/// <param name="Storages">Each gets a grain class of its own.</param>
internal sealed record CodeChange(string Class, string Text, Storage[] Storages)
{
    private const string ToRecord = "Turn a nested class into a positional record";

    private static readonly Storage[] Everywhere = Enum.GetValues<Storage>();
    private static readonly Storage[] Journals = [Storage.JsonJournal, Storage.BinaryJournal];
    private static readonly Storage[] States = [Storage.JsonState, Storage.BinaryState];

    public static IReadOnlyList<CodeChange> All { get; } =
    [
        new("AddMember", "Add a member", Everywhere),
        new("AddNestedMember", "Add a member to the items of a list", Everywhere),
        new("RemoveMember", "Remove a member by mistake", Everywhere),
        new("RemoveNestedMember", "Remove a member of a dictionary's values by mistake", Everywhere),
        new("RetireMember", "Remove an unused member, with `[RemovedMembers]`", Everywhere),
        new("RenameMember", "Rename a member", Everywhere),
        new("RenameKeepingName", "Rename a member, with its old name in `[JsonProperty]`", Everywhere),
        new("MoveIntoNested", "Move a member into a new nested class", Everywhere),
        new("WidenNumber", "Change an `int` to a `long`", Everywhere),
        new("NarrowNumber", "Change a `long` to an `int` that is too small", Everywhere),
        new("MakeNullable", "Change an `int` to an `int?`", Everywhere),
        new("MakeUnsigned", "Change an `int` to a `uint`", Everywhere),
        new("NumberToText", "Change an `int` to a `string`", Everywhere),
        new("ListToSet", "Change a `List` to a `HashSet`", Everywhere),
        new("SwapIds", "Exchange the `[Id]` of two members", Everywhere),
        new("ClassToRecord", ToRecord, [.. Everywhere.Where(static one => one != Storage.BinaryState)]),
        new("KeepRecord", ToRecord, [Storage.BinaryState]),
        new("RenameClass", "Rename a nested class", Everywhere),
        new("AddSubclass", "Store a new subclass in a member", Everywhere),
        new("AddEnumValue", "Add a value at the end of an enum", Everywhere),
        new("AddEvent", "Add a type of event", Journals),
        new("RenameEvent", "Rename a type of event", Journals),
        new("AddEventMember", "Add a member to an event", Journals),
        new("RemoveEventMember", "Remove a member of an event", Journals),
        new("ReorderEventMembers", "Reorder the parameters of an event's record", Journals),
        new("AddEventKind", "Add a value to the enum that `Apply` switches on", Journals),
        new("ApplyThrows", "Deploy an `Apply` that throws", Journals),
        new("RemoveApply", "Remove an overload of `Apply`", Journals),
        new("RemoveCase", "Remove a case from the switch in `Apply`", Journals),
        new("DeployReader", "Add a version, with a downgrade", States),
        new("DeployWriter", "Remove that downgrade", States),
        new("SkipReader", "Add a version, without a downgrade", States),
        new("LoseField", "Add a version with a private field that has no `[Id]`", [Storage.JsonState]),
    ];
}
