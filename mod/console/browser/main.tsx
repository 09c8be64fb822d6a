/** The entry of the page. @module */
import { render } from "preact";
import { App } from "./shell/app.tsx";

render(<App />, document.getElementById("console") ?? document.body);
