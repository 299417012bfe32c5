using Microsoft.CodeAnalysis;

namespace CasPaxos.Compatibility.Tests;

/// <summary>The usings that the package adds, and applications whose own types have the same names as ours.</summary>
public sealed class UsingsTests
{
    private const string Models =
        "namespace Models { public class Change { public int Own; } public class Position { public int Own; } }";

    [Theory]
    [InlineData("using CasPaxos; class A { object M() => new Change.Read(); }")]
    [InlineData("using CasPaxos; class A { Change? Change { get; set; } }")]
    [InlineData("using CasPaxos; class A { bool M(object it) => it is Change.Put; }")]
    [InlineData("using CasPaxos; class A { bool M(object it) => it switch { Change => true, _ => false }; }")]
    [InlineData("using CasPaxos; class A { string M() => nameof(Change); }")]
    [InlineData("namespace CasPaxos.Samples; class A { Change? M() => null; }")]
    [InlineData("namespace App { using CasPaxos; class A { Change? M() => null; } }")]
    [InlineData("global using CasPaxos; class A { Change? M() => null; }")]
    public void A_moved_type_gets_an_alias_and_one_warning(string file)
    {
        Assert.Empty(Libraries.Of("b524865").Compile(file));

        var (problems, usings) = Libraries.Today.CompileWithUsings(file);

        Assert.Equal(["CASPAXOS001"], problems.Select(problem => problem.Id));
        Assert.Contains("global using Change = global::CasPaxos.Changes.Change;", usings);
    }

    [Theory]
    [InlineData("using CasPaxos; using Models; class A { int M(Change it) => it.Own; }")]
    [InlineData("using CasPaxos; using CasPaxos.Changes; class A { object M() => new Change.Read(); }")]
    [InlineData("using CasPaxos; using Change = Models.Change; class A { int M(Change it) => it.Own; }")]
    [InlineData("using CasPaxos; class Decision { public int Own => 1; } class A { int M(Decision it) => it.Own; }")]
    [InlineData("class A { object M(CasPaxos.Registers.Register<int> it) => it.UpdateAsync(now => now.Value + 1); }")]
    [InlineData("using CasPaxos; class A { int Change => 1; int M() => Change + new { Change = 1 }.Change; }")]
    [InlineData("using CasPaxos; record A(int Change) { object M(dynamic it) => it.N(Change: 1); }")]
    [InlineData("using CasPaxos; class A<Change> { Change? M() => default; }")]
    public void An_application_of_5e1264c_gets_nothing(string file)
    {
        Assert.Empty(Libraries.Of("5e1264c").Compile(file, Models));

        var (problems, usings) = Libraries.Today.CompileWithUsings(file, Models);

        Assert.Empty(problems);
        Assert.Empty(usings);
    }

    [Theory]
    [InlineData("using CasPaxos; using Models; class A { int M(Position it) => it.Own; }")]
    [InlineData("using System; using CasPaxos; class A { Half M() => Half.Epsilon; }")]
    public void A_type_of_the_application_wins_over_one_that_was_added_since(string file)
    {
        Assert.Empty(Libraries.Of("b524865").Compile(file, Models));
        Assert.Contains(Libraries.Today.Compile(file, Models), problem => problem.Id == "CS0104");

        var (problems, _) = Libraries.Today.CompileWithUsings(file, Models);

        Assert.Equal(["CASPAXOS001"], problems.Select(problem => problem.Id));
    }

    [Fact]
    public void An_own_type_in_its_namespace_keeps_its_meaning_beside_the_alias()
    {
        var (problems, _) = Libraries.Today.CompileWithUsings(
            "using CasPaxos; class A { object M() => new Change.Read(); }",
            "namespace Models.Inner; class B { int M(Change it) => it.Own; }",
            Models);

        Assert.Equal(["CASPAXOS001"], problems.Select(problem => problem.Id));
    }

    [Theory]
    [InlineData("using Models; class B { object M() => typeof(Change); }")]
    [InlineData("using Change = Models.Change; class B;")]
    public void No_alias_replaces_an_imported_type_of_the_application(string other)
    {
        const string File = "using CasPaxos; class A { object M() => new Change.Read(); }";

        var (problems, usings) = Libraries.Today.CompileWithUsings(File, other, Models);

        Assert.Empty(usings);
        Assert.Contains(
            "add 'using Change = CasPaxos.Changes.Change;' to this file",
            problems.Single(problem => problem.Severity == DiagnosticSeverity.Warning).GetMessage(null));
    }

    [Fact]
    public void A_misspelt_name_in_a_file_that_does_not_import_our_namespace_stays_an_error()
    {
        var (problems, _) = Libraries.Today.CompileWithUsings("class A { object M() => typeof(Change); }");

        Assert.Equal(["CS0246"], problems.Select(problem => problem.Id));
    }

    [Theory]
    [InlineData("Held<int> held = await register.ReadAsync(); _ = held == await register.ReadAsync();")]
    [InlineData("Held<int> held = default; _ = held == default || await register.ReadAsync() != held;")]
    [InlineData("var seen = await register.ReadAsync(); seen = new Held<int>(1, ETag.Absent);")]
    [InlineData("await register.UpdateAsync((Held<int> held) => held.Value + 1);")]
    [InlineData("await register.UpdateAsync(held => Next(held)); static int Next(Held<int> held) => held.Value + 1;")]
    [InlineData("await register.UpdateAsync(held => held.Value + 1);")]
    [InlineData("var (applied, (value, etag)) = await register.TryCreateAsync(1);")]
    [InlineData("(bool applied, Held<int> held) = await register.TryCreateAsync(1);")]
    [InlineData("Attempted<int> done = await register.TryCreateAsync(1); _ = done == await register.TryDeleteAsync();")]
    public void Code_that_mixes_former_and_present_results_compiles(string statements)
    {
        var file = "using CasPaxos; using CasPaxos.Registers; class A { " +
            $"async System.Threading.Tasks.Task M(Register<int> register) {{ {statements} }} }}";
        Assert.Empty(Libraries.Of("b524865").Compile(file));

        Assert.Equal([], Libraries.Today.Compile(file).Where(problem => problem.Id != "CASPAXOS001"));
    }
}
