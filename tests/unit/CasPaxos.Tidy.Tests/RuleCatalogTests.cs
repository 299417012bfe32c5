namespace CasPaxos.Tidy.Tests;

public sealed class RuleCatalogTests
{
    private const string Page = """
        | 1 | [Old.cs](../../src/Old.cs), [Gone.cs](../../src/Gone.cs) | `kept-fault`, `deleted-fault` |
        | 3 | none yet | none yet |

        """;

    private static readonly Dictionary<string, string> Sources = new()
    {
        ["src/Moved/Old.cs"] = "",
        ["src/New.cs"] = "/// <summary>\n/// Keeps rule 2.\n/// </summary>\n    /// <summary>Unlike rule 1.</summary>",
        ["tests/NewTests.cs"] = "/// <summary>Checks rules 1 and 2.</summary>",
        ["tests/Faults.cs"] = """new("kept-fault", "Old.", new Patch()), new("new-fault", "Breaks rule 2.")""",
    };

    [Fact]
    public void The_tables_follow_the_design_and_the_source_and_a_second_run_changes_nothing()
    {
        var catalog = new RuleCatalog(new RuleIndex(Sources, Sources.Keys.ToHashSet()));

        var updated = catalog.Update(Page, ["1", "2"]);

        Assert.Equal(
            """
            | 1 | [Old.cs](../../src/Moved/Old.cs) | [NewTests](../../tests/NewTests.cs), `kept-fault` |
            | 2 | [New.cs](../../src/New.cs) | [NewTests](../../tests/NewTests.cs), `new-fault` |

            ## Files of the mutants

            | file | rules that its mutants break |
            | --- | --- |
            | [Faults.cs](../../tests/Faults.cs) | 1, 2 |

            """,
            updated);
        Assert.Equal(updated, catalog.Update(updated, ["1", "2"]));
    }
}
