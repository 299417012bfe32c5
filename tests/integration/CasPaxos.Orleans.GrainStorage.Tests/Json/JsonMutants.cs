using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A mutant may change static objects, which the other tests of this collection compare.</summary>
[Collection(nameof(Initialized))]
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class JsonMutants
{
    private static readonly Mutant[] All =
    [
        new(
            "json-keeps-initial-items",
            "A read adds the stored items to those of the initializer (rule J1).",
            new Patch("StateReader.cs", "form.Items.Clear(target);", "")),
        new(
            "json-fills-static-objects",
            "A read fills an initial object that all states share (rule J1).",
            new Patch("JsonMember.cs", "IsReused => !IsShared && !HasSharedPart", "IsReused => true")),
        new(
            "json-trusts-constructors",
            "A state is not read back although its constructor checks its arguments (rule J1).",
            new Patch("StoredMembers.cs", "!MethodCode.OnlyStoresArguments(_constructor)", "false")),
        new(
            "json-passes-null-to-converters",
            "Null is written where Orleans hands it to a converter that throws (rule J2).",
            new Patch("StateWriter.cs", "if (!isOmitted)", "if (true)")),
        new(
            "json-refers-into-skipped-members",
            "A public member refers to an object in a member that Orleans skips (rule J2).",
            new Patch("ObjectIds.cs", " && (isSkipped || !known.IsSkipped)", "")),
        new(
            "json-reuses-carried-ids",
            "A new object gets the id of one in a carried member (rule J3).",
            new Patch("ObjectIds.cs", "reserved?.Contains(Last) == true", "false")),
        new(
            "json-carries-outdated-objects",
            "A carried member keeps the stored values of an object that it shares with a known one (rule J3).",
            new Patch("CarriedMembers.cs", "if (isStored && id is not null", "if (false && id is not null")),
    ];

    public static TheoryData<string> Names => [.. All.Select(static mutant => mutant.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_mutant_is_caught(string name)
    {
        var json = MutantCompiler.Build(All.Single(mutant => mutant.Name == name), typeof(DefaultJson));

        try
        {
            Assert.NotNull(Record.Exception(() => Check(json)));
        }
        finally
        {
            Initialized.Reset();
        }
    }

    [Fact]
    public void A_copy_without_a_patch_passes() =>
        Check(MutantCompiler.Build(new("json-control", "Nothing is changed."), typeof(DefaultJson)));

    private static void Check(Type json)
    {
        JsonStateTests.CheckClasses(new(json));
        JsonStateTests.CheckRefusals(new(json));
        JsonRollbackTests.CheckAll(new(json));
    }
}
