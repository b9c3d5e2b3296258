/// The statement editor, with completion. It is loaded lazily by the first page that needs it.
import { autocompletion, closeBrackets, closeCompletion, completionKeymap } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { PostgreSQL, SQLDialect, type SQLNamespace, sql } from '@codemirror/lang-sql';
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { Compartment, Prec } from '@codemirror/state';
import { EditorView, keymap, placeholder } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import type { Ref } from 'preact';
import { useEffect, useImperativeHandle, useLayoutEffect, useRef } from 'preact/hooks';

interface Props {
  label: string;
  text: string;
  change: (text: string) => void;
  /// Gets the text, since the last key may not have reached `text` yet.
  run: (text: string) => void;
  /// SQL, unless it is one of `dialects`.
  language?: string;
  /// Tables and their columns, for completion.
  tables?: SQLNamespace;
  /// Where the node found something wrong: characters from the start, counted from 1.
  position?: number;
  /// Gets a function that inserts a word at the cursor.
  insert?: Ref<(word: string) => void>;
}

/// Near enough to SQL to be coloured by the same rules, except that `-->` begins no comment.
const dialects: Record<string, SQLDialect> = {
  openCypher: SQLDialect.define({
    keywords:
      'all and as asc by call case contains create delete desc detach distinct else end ends exists false foreach in is limit ' +
      'match merge not null on optional or order remove return set skip starts then true union unwind when where with xor',
    spaceAfterDashes: true,
    slashComments: true,
    doubleQuotedStrings: true,
  }),
  SPARQL: SQLDialect.define({
    keywords:
      'as asc ask base bind by construct desc describe distinct exists false filter from graph group having in limit minus ' +
      'not offset optional order prefix select true union values where',
    spaceAfterDashes: true,
    doubleQuotedStrings: true,
  }),
};

const dlogSql = SQLDialect.define({ ...PostgreSQL.spec, keywords: `${PostgreSQL.spec.keywords} subscribe emit` });

const look = [
  EditorView.theme({
    '&': { font: 'var(--data)', outline: 'none !important' },
    '.cm-content': { caretColor: 'var(--ink)', padding: '10px 4px', fontFamily: 'Data, monospace' },
    // Chromium gives a line the colour of the word that was typed over.
    '.cm-line': { color: 'var(--ink) !important' },
    '.cm-cursor': { borderColor: 'var(--ink)' },
    '.cm-tooltip': { background: 'var(--sheet)', border: '1px solid var(--edge)', borderRadius: '4px' },
    '.cm-tooltip li[aria-selected]': { background: 'var(--wash) !important', color: 'var(--ink) !important' },
    '.cm-placeholder': { color: 'var(--soft)' },
  }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.keyword, color: 'var(--accent)' },
      { tag: [tags.string, tags.special(tags.string)], color: 'var(--ok)' },
      { tag: [tags.number, tags.bool, tags.null], color: 'var(--warn)' },
      { tag: tags.comment, color: 'var(--soft)' },
    ]),
  ),
];

export function Editor({ label, text, change, run, language = '', tables, position, insert }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(null);
  const rules = useRef(new Compartment());
  const latest = useRef({ change, run });
  latest.current = { change, run };

  useLayoutEffect(() => {
    const run = (editor: EditorView) => {
      closeCompletion(editor);
      latest.current.run(editor.state.doc.toString());
      return true;
    };
    view.current = new EditorView({
      parent: box.current!,
      doc: text,
      extensions: [
        Prec.highest(keymap.of([{ key: 'Mod-Enter', run }])),
        // Tab goes to the next control, as everywhere: the editor is no trap for the keyboard.
        keymap.of([...completionKeymap, ...historyKeymap, ...defaultKeymap]),
        history(),
        closeBrackets(),
        autocompletion({ icons: false }),
        EditorView.lineWrapping,
        look,
        placeholder('Press Ctrl+Enter to run'),
        rules.current.of([]),
        EditorView.contentAttributes.of({ 'aria-label': label }),
        EditorView.updateListener.of(
          (update) => update.docChanged && latest.current.change(update.state.doc.toString()),
        ),
      ],
    });
    return () => view.current!.destroy();
  }, []);

  useEffect(() => {
    const effects = rules.current.reconfigure(
      sql({ dialect: dialects[language] ?? dlogSql, schema: tables, upperCaseKeywords: true }),
    );
    view.current!.dispatch({ effects });
  }, [tables]);
  // An ordinary effect may run after the next key, and would then take that key back.
  useLayoutEffect(() => {
    const { state } = view.current!;
    if (text !== state.doc.toString())
      view.current!.dispatch({ changes: { from: 0, to: state.doc.length, insert: text } });
  }, [text]);
  // An ordinary effect may run after the next key, and would then move the selection that the key has made.
  useLayoutEffect(() => {
    if (!position) return;
    view.current!.dispatch({
      selection: { anchor: Math.min(position - 1, view.current!.state.doc.length) },
      scrollIntoView: true,
    });
    view.current!.focus();
  }, [position]);
  useImperativeHandle(
    insert ?? null,
    () => (word: string) => {
      const { state } = view.current!;
      const { from, to } = state.selection.main;
      const before = /[^\s(.]/.test(state.sliceDoc(Math.max(from - 1, 0), from)) ? ' ' : '';
      const after = /[\w"]/.test(state.sliceDoc(to, to + 1)) ? ' ' : '';
      view.current!.dispatch(state.replaceSelection(before + word + after), { scrollIntoView: true });
      view.current!.focus();
    },
    [],
  );

  return <div class="editor" ref={box} />;
}
