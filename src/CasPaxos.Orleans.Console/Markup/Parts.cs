using System.Diagnostics.CodeAnalysis;
using CasPaxos.Orleans.Admin;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>The elements that several pages have.</summary>
internal static class Parts
{
    /// <summary>Returns the address of a page. Empty parameters are left out.</summary>
    public static string Url(string page, params (string Name, object? Value)[] query) => (page + '?' + string.Join(
        '&',
        from one in query
        let text = $"{one.Value}"
        where text is not ""
        select $"{one.Name}={Uri.EscapeDataString(PrintedKey.IsQuoted(text) ? PrintedKey.Write(text) : text)}"))
        .TrimEnd('?');

    public static Html Link(object text, string url) => H($"""<a href="{url}">{text}</a>""");

    public static Html KeyLink(RegisterKey key, string? text = null) =>
        Link(Name(text ?? key.Text), Url("register", ("key", key)));

    /// <summary>Writes a key, an id or another name so that it looks like no other.</summary>
    [return: NotNullIfNotNull(nameof(text))]
    public static string? Name(string? text) => text is null ? null : text is "" ? "''" : PrintedKey.Reveal(text);

    /// <summary>Names the register of a page.</summary>
    public static Html KeyLine(string key) => H($"""<p class="key">{Code(Name(key))}</p>""");

    public static Html Tab(string text, string url, bool isCurrent) =>
        isCurrent ? H($"""<a href="{url}" aria-current="page">{text}</a>""") : Link(text, url);

    public static Html Code(object? text) => H($"<code>{text ?? "–"}</code>");

    public static Html Badge(string text, bool isGood, bool works = false) =>
        H($"""<span class="badge {Tone(isGood, works)}">{text}</span>""");

    public static Html? Notice(string? text, bool isGood, bool works = false) =>
        text is null ? null : H($"""<p class="notice {Tone(isGood, works)}" role="status">{text}</p>""");

    /// <summary>The message of an exception, without the name of a parameter, which users do not know.</summary>
    public static string Sentence(Exception failure) => FailureText.Of(failure).Replace(
        $" (Parameter '{(failure as ArgumentException)?.ParamName}')", "", StringComparison.Ordinal);

    /// <summary>Green, red, or amber for what has a problem and still works.</summary>
    public static string Tone(bool isGood, bool works = false) => isGood ? "good" : works ? "degraded" : "bad";

    /// <summary>A field of a form that changes something. After a mistake, it has what was typed.</summary>
    public static Html Input(Visit visit, string label, string name) => Input(label, name, visit.Field(name));

    /// <summary>A field for <see cref="Visit.Query"/>. The name is quoted if a line cannot hold or show it.</summary>
    public static Html SearchInput(string label, string name, string value) =>
        Input(label, name, PrintedKey.Reveal(value));

    public static Html Checkbox(string label, string name, bool isChecked) => H($"""
        <label class="check"><input type="checkbox" name="{name}" {(isChecked ? "checked" : "")}> {label}</label>
        """);

    public static Html Hidden(string name, object? value) =>
        H($"""<input type="hidden" name="{name}" value="{Verbatim($"{value}")}">""");

    /// <summary>A form that changes something. It is multipart, because escapes would triple a large value.</summary>
    public static Html Form(Visit visit, string url, Html content) => H($"""
        <form method="post" action="{url}" enctype="multipart/form-data">
        {Hidden(Visit.ProofField, visit.Proof)}{content}</form>
        """);

    public static Html Facts(params (string Name, object? Value)[] facts) => H($"""
        <dl>{from fact in facts where fact.Value is not null
            select H($"<div><dt>{fact.Name}</dt><dd>{fact.Value}</dd></div>")}</dl>
        """);

    /// <summary>A table under a heading. On a narrow screen it scrolls, also with the keyboard.</summary>
    public static Html Table(string title, string[] columns, IEnumerable<object?[]> rows)
    {
        var body = rows.Select(static row => H($"<tr>{row.Select(static cell => H($"<td>{cell ?? "–"}</td>"))}</tr>"))
            .ToList();
        return body.Count == 0 ? H($"""<h2>{title}</h2><p class="hint">None.</p>""") : H($"""
            <h2>{title}</h2><div class="scroll" role="region" aria-label="{title}" tabindex="0"><table>
            <thead><tr>{columns.Select(static name => H($"""<th scope="col">{name}</th>"""))}</tr></thead>
            <tbody>{body}</tbody></table></div>
            """);
    }

    /// <summary>Names the unreadable registers of a listing, and links to its first and its next page.</summary>
    public static Html Pager(Visit visit, Registers.RegisterPage page, string parameter = "after") => H($"""
        {page.Unreadable.Select(static one => H($"""<p class="notice bad">{KeyLink(one.Key)}: {one.Problem}</p>"""))}
        {Pager(visit, page.Next?.Text, parameter)}
        """);

    /// <summary>Links to the first page of a listing, and to the one after a key.</summary>
    public static Html Pager(Visit visit, string? next, string parameter)
    {
        var others = visit.Context.Request.Query.Keys.Where(name => name != parameter && name.All(char.IsAsciiLetter))
            .Select(name => (name, (object?)visit.Query(name))).ToArray();
        return H($"""
            <p class="row">{(visit.Query(parameter) is "" ? null : Link("First page", Url(visit.Page, others)))}
            {(next is not null ? Link("Next page", Url(visit.Page, [.. others, (parameter, next)])) : null)}</p>
            """);
    }

    private static Html Input(string label, string name, string value) => H($"""
        <label>{label} <input name="{name}" value="{Verbatim(value)}" spellcheck="false" autocapitalize="off"></label>
        """);
}
